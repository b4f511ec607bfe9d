# Serves Redmine on a port, and treats every request as the administrator's.
require 'rack/handler/webrick'

ActionController::Base.allow_forgery_protection = false
ApplicationController.define_method(:find_current_user) { User.find_by_login('admin') }
Rack::Handler::WEBrick.run(Rails.application, Host: '127.0.0.1', Port: ARGV.last)
